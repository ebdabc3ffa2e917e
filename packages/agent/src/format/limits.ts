/** Maximum length of a prefix of variables. It is repeated for each of a secret's 10,000 fields. */
export const variablePrefixLengthMax = 128;
