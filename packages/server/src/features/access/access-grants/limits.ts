/** Maximum characters of a reason, which each event repeats. */
export const reasonLengthMax = 500;
