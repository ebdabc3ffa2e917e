/** Names and namespaces of one role. */
export const boundNamesMax = 256;
/** Characters of a label selector: some dozens of expressions. */
export const selectorLengthMax = 8192;
/**
 * Logins of one mount that wait for the API server at once, on each node. When it is slow they would pile up and take the room of other
 * requests: more are refused at once, to be tried again.
 */
export const reviewsAtOnceMax = 128;
/** A review holds the token and the account's groups. */
export const answerBytesMax: number = 256 * 1024;
