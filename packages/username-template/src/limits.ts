/** Maximum nesting depth of parentheses, and of `template` calls, in a template. */
export const templateDepthMax = 16;
