// Chinese texts of the table workspace.

/** @type {Record<string, string>} */
export default {
};
