// Chinese texts of the operator's pages.

/** @type {Record<string, string>} */
export default {
};
