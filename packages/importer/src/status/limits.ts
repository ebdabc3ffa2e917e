/** Maximum tokens that are looked up in each namespace. Further tokens are counted as live. */
export const tokenLookupsMax = 2_000;
/** Maximum lease prefixes that are listed in each namespace. With more, the leases count as not checked. */
export const leasePrefixesMax = 5_000;
/** Maximum namespaces of the source that are checked. */
export const namespacesMax = 5_000;
/** Maximum rows of each table in the text output. The JSON output has all rows. */
export const tableRowsMax = 20;
/** Default time without use of old tokens. It covers batch tokens, which the source cannot list. */
export const quietPeriodDefault = '1h';
