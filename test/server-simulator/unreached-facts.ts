/** The kinds of fact that no operation records, by the reason. `--complete` fails for any other that no seed reaches. */
export const unreachedFacts: { readonly [reason: string]: readonly string[] } = {};
