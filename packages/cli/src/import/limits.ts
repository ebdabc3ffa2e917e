/** Requests under way on each side, unless asked otherwise: enough to keep both busy, few enough for others to be served. */
export const parallelDefault = 16;
export const parallelMax = 64;
/** Bytes of one request with versions of a secret; the server takes half as much again. */
export const batchBytesMax = 1_000_000;
/** A node that hands over, or a Vault that is busy: asked again so often, with pauses that double. */
export const triesMax = 6;
export const pauseMsFirst = 200;
export const answerWithinMs = 60_000;
/** Time for forwarded writes to finish once their mount is held. One that finishes after the switch gets 409. */
export const settlesMs = 1_500;
/** Shorter than a held write waits (20 s): if the importer dies, the writes go on to the old Vault and no client gets an error. */
export const holdSeconds = 15;
/** The journal keeps 4,096 writes, so this keeps up with 20,000 a second. */
export const journalPollMs = 200;
/** Writes are held once so few paths are left to copy. */
export const heldPathsMax = 64;
/** Rounds of copying what clients wrote meanwhile, before the hold and again under it. */
export const catchUpRoundsMax = 10;
/** Secrets whose versions are asked for at once, where a server tells them with a list. */
export const listedAtOnce = 500;
/** Things that are told one by one; further ones are only counted. */
export const findingsMax = 10_000;
/** Different paths of an audit file that are looked at: names of roles make many. */
export const usedPathsMax = 200_000;
/** Of them in one question; the server takes as many in a list. */
export const askedAtOnce = 500;
export const progressEveryMs = 2_000;
