// Requests to the public API of the node that served the page.

import { credentialHeaders } from './credentials.js';
import { t } from './i18n.js';

/** @typedef {Record<string, string | number | boolean | undefined>} Query */

/** Problem is an error that the node explained, or that the connection had. */
export class Problem extends Error {
  /**
   * @param {string} detail
   * @param {{ status?: number, kind?: string, remedy?: string, requestID?: string,
   *   field?: string, body?: any }} [more]
   */
  constructor(detail, more = {}) {
    super(detail);
    this.status = more.status ?? 0; // 0: no answer
    this.kind = more.kind ?? '';
    this.remedy = more.remedy ?? '';
    this.requestID = more.requestID ?? '';
    this.field = more.field ?? ''; // the part of the request that is wrong
    this.body = more.body ?? {}; // the whole error as the node sent it
  }
}

/** @param {unknown} err @returns {Problem} */
export function problemOf(err) {
  if (err instanceof Problem) return err;
  return new Problem(err instanceof Error ? err.message : String(err));
}

/**
 * @param {string} path
 * @param {Query} [query]
 */
export function address(path, query = {}) {
  const pairs = Object.entries(query).filter(([, v]) => v !== undefined && v !== '').map(([k, v]) => [k, String(v)]);
  const text = new URLSearchParams(pairs).toString();
  return `v1/${path}${text ? `?${text}` : ''}`; // relative, so that a proxy may serve the node below a path
}

/**
 * @param {string} method
 * @param {string} path below /v1/
 * @param {{ query?: Query, body?: unknown, raw?: BodyInit, headers?: Record<string, string>, signal?: AbortSignal, timeout?: number }} [o]
 * @returns {Promise<Response>}
 */
export async function request(method, path, o = {}) {
  /** @type {Record<string, string>} */
  const headers = { ...credentialHeaders(), ...o.headers };
  if (o.body !== undefined) headers['Content-Type'] = 'application/json';
  const late = AbortSignal.timeout(o.timeout ?? 60_000);
  /** @type {Response} */
  let answer;
  try {
    answer = await fetch(address(path, o.query), {
      method, headers, body: o.body !== undefined ? JSON.stringify(o.body) : o.raw, signal: o.signal ? AbortSignal.any([o.signal, late]) : late,
    });
  } catch (err) {
    if (o.signal?.aborted) throw err;
    throw new Problem(late.aborted ? t('The node did not answer in time.') : t('The node does not answer.'),
      { kind: 'offline', remedy: t('Check that it runs. This page tries again by itself.') });
  }
  if (answer.ok) return answer;
  const problem = await refusal(answer);
  if (answer.status === 401) window.dispatchEvent(new Event('signed-out'));
  throw problem;
}

/** @param {Response} answer */
async function refusal(answer) {
  const text = await answer.text();
  const p = parsed(text);
  const e = p.error ?? p; // OpenAI's routes have their own form
  return new Problem(e.detail ?? e.message ?? e.title ?? t('Status {status}', { status: answer.status }),
    { status: answer.status, kind: e.kind ?? e.code ?? '', remedy: e.remedy ?? '', requestID: e.request_id ?? '',
      field: e.key ?? e.param ?? '', body: e });
}

/**
 * @param {string} text
 * @returns {any} nothing of a page that a proxy sent
 */
function parsed(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

/**
 * @param {string} path
 * @param {Query} [query]
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export async function get(path, query, signal) {
  return (await request('GET', path, { query, signal })).json();
}

/**
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @param {Query} [query]
 * @returns {Promise<any>}
 */
export async function send(method, path, body, query) {
  const answer = await request(method, path, { body, query });
  return answer.status === 204 ? null : answer.json();
}

/** @param {string[]} parts */
export function at(...parts) {
  return parts.map(encodeURIComponent).join('/');
}

/**
 * @param {File} file
 * @param {(part: number) => void} progress from 0 to 1
 * @returns {Promise<{ id: string, filename: string }>}
 */
export const upload = (file, progress) => sendFile('files', file, progress, { purpose: 'batch' });

/**
 * @param {string} path
 * @param {File} file
 * @param {(part: number) => void} progress from 0 to 1
 * @param {Record<string, string>} [fields] of the form, beside the file
 * @returns {Promise<any>}
 */
export function sendFile(path, file, progress, fields = {}) {
  return new Promise((resolve, reject) => {
    const form = new FormData();
    for (const [name, value] of Object.entries(fields)) form.append(name, value);
    form.append('file', file);
    const request = new XMLHttpRequest(); // fetch does not tell how much was sent
    request.upload.addEventListener('progress', (event) => { if (event.lengthComputable) progress(event.loaded / event.total); });
    request.addEventListener('error', () => reject(new Problem(t('The upload was interrupted.'),
      { remedy: t('Check the connection, and drop the file again.') })));
    request.addEventListener('load', async () => {
      if (request.status < 300) resolve(JSON.parse(request.responseText));
      else reject(await refusal(new Response(request.responseText, { status: request.status })));
    });
    request.open('POST', address(path));
    for (const [name, value] of Object.entries(credentialHeaders())) request.setRequestHeader(name, value);
    request.send(form);
  });
}

/**
 * Reads the first lines of a stream of JSON objects.
 * @param {string} path
 * @param {Query} query
 * @param {number} most
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ lines: any[], more: boolean }>}
 */
export async function lines(path, query, most, signal) {
  const answer = await request('GET', path, { query, signal });
  const reader = /** @type {ReadableStream<Uint8Array>} */ (answer.body).pipeThrough(/** @type {any} */ (new TextDecoderStream())).getReader();
  /** @type {any[]} */
  const out = [];
  for (let rest = ''; ;) {
    const { done, value } = await reader.read();
    const parts = (rest + (value ?? '')).split('\n');
    rest = parts.pop() ?? '';
    for (const line of parts) {
      if (out.length === most) {
        await reader.cancel();
        return { lines: out, more: true };
      }
      if (line.trim()) out.push(JSON.parse(line));
    }
    if (done) return { lines: out, more: false };
  }
}
