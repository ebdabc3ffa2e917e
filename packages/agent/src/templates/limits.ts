/**
 * Maximum work of one rendering, which blocks the event loop. A step is a lookup, an operator, a filter or an output.
 */
export const templateStepsMax = 200_000;
/** Characters that one step writes or compares. */
export const copiedLengthPerStep = 64;
/** Characters that one step of a filter reads or produces, or that one step of a loop evaluates. */
export const processedLengthPerStep = 16;
/** Characters other than letters, digits and `_` that one step of a filter escapes. */
export const escapedLengthPerStep = 2;
/** Pairs of characters that one step of `contains` may compare. */
export const searchComparisonsPerStep = 256;
/** Cost of looking up a missing value, for which the engine creates an exception. */
export const missingValueSteps = 32;
