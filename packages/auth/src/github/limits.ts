/** Maximum length of the name of an organization, team or user. */
export const nameLengthMax = 256;
/** Maximum length of a URL, or of the policy names of one mapping. */
export const valueLengthMax = 8192;
