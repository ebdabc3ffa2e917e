/** Maximum characters in a plugin's error message. */
export const errorMessageLengthMax = 1_000;
