/** Maximum length of an ARN, as in IAM. */
export const arnLengthMax = 2048;
/** Maximum number of headers in a signed request. The AWS SDKs send about ten. */
export const signedRequestHeadersMax = 64;
