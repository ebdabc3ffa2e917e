/** Maximum length of a pattern. An alias, and so a SPIFFE ID that logs in, has at most 512 characters. */
export const patternLengthMax = 512;
