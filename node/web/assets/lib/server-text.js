// Messages of the server as the dashboard shows them.

/** @typedef {import('./api.js').Problem} Problem */

/** Returns an error, warning or note of the server as a sentence. @param {string} text */
export const serverText = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** Returns the message of an error and its remedy as one text. @param {Problem} problem */
export const explain = (problem) => [problem.message, problem.remedy].filter(Boolean).map(serverText).join(' ');
