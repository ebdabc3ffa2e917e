/** Maximum number of changes that are evaluated together. */
export const changesPerReportMax = 5_000;
