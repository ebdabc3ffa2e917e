/** Maximum MFA methods per namespace. All of them are in the record that every login reads. */
export const mfaMethodsMax = 64;
/** Maximum length of the name of a method or enforcement. */
export const mfaNameLengthMax = 128;
