/** Maximum files of one workload, apart from the built-in ones. Each change rewrites all of them. */
export const filesPerWorkloadMax = 100;
/** Maximum different sources of one workload. Each is read or renewed by itself. */
export const sourcesPerWorkloadMax = 100;
/** Maximum sources of one workload that are folders. Each needs a request for every secret below it. */
export const foldersPerWorkloadMax = 8;
/** Maximum PKI certificates of a volume or a service. Each has a key to generate, and a trust bundle in the state. */
export const untrustedCertificatesMax = 16;
/** Maximum entries of a service's `require`. Each is compared with every mapping. */
export const requiredVariablesMax = 256;

/** Maximum size of a template's file. Each delivery parses the template again. */
export const templateBytesMax: number = 128 * 1024;
/** Maximum nesting of blocks. The lookup of a variable searches every enclosing block. */
export const templateDepthMax = 16;
/** Maximum argument of the filter `indent`, which multiplies the size of a text of empty lines. */
export const indentWidthMax = 32;
