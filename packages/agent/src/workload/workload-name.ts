/** The name of a workload or service. It is a directory's name, and for a service also a segment of API paths. */
export const workloadNamePattern: RegExp = /^[a-z\d][\w.-]{0,62}$/i;
export const workloadNameRule = 'at most 63 letters, digits and ._-, starting with a letter or digit';
