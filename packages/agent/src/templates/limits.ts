/** Maximum size of a template's file. Each delivery parses the template again. */
export const templateBytesMax: number = 128 * 1024;
/** Maximum nesting of blocks. The lookup of a variable searches every enclosing block. */
export const templateDepthMax = 16;
/** Maximum work of one rendering, which blocks the event loop. A step is a lookup, an operator, a filter or an output. */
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
/** Maximum argument of the filter `indent`, which multiplies the size of a text of empty lines. */
export const indentWidthMax = 32;
