/** Maximum rows of each table in the text output. The JSON output has all rows. */
export const tableRowsMax = 20;
