/** Characters of a name of a connection or a role: it stands in keys, paths and the audit. */
export const nameLengthMax = 128;
/** Names in one list. More are refused with a word on paging, since a cut list would look like a whole one. */
export const listedNamesMax = 100_000;
/** Statements of one kind that a role may have. */
export const statementsMax = 100;
/** Characters of one statement: a long block of PL/pgSQL, and still a small part of a log's entry. */
export const statementLengthMax: number = 64 * 1024;
/** Characters of a `connection_url`: several hosts fit, and its forms are told apart by patterns, which take longer for longer ones. */
export const urlLengthMax = 4096;
/** Characters of a connection's fields as JSON, certificates included. */
export const detailsLengthMax: number = 128 * 1024;
/** Characters of the words that a user name is made of, before the template cuts them. */
export const templateLengthMax = 1024;
/** Characters of what each function of a template comes to: each can make a text many times as long, and the next one goes on from there. */
export const templateTextMax = 1024;
/** Random characters that a user name template may draw at once. */
export const templateRandomMax = 256;
/**
 * An account is good for so much longer than its lease, which ends it anyway: a database's clock that is a little ahead must not refuse
 * who still holds a lease.
 */
export const expiryLeewayMs = 60_000;
/** What a database doesn't do in this time it gives up by itself, so that nothing happens there long after its request has ended. */
export const statementTimeoutMs = 30_000;
/** A database that is up answers a new connection far sooner. */
export const connectTimeoutMs = 10_000;
/** Of one answer: the names of a hundred thousand accounts, and little enough for a node to hold some at once. */
export const answerBytesMax: number = 8 * 1024 * 1024;
/** Connections to one database from one node, unless its configuration says otherwise; as in Vault. */
export const openConnectionsDefault = 4;
export const openConnectionsMax = 1_000;
/** A connection that nobody uses is closed after this time. */
export const idleConnectionMs = 60_000;
/** Requests of one node that wait for a connection to one database; more are refused at once. */
export const waitingForConnectionMax = 1_000;
/** A change of a password that was begun and not finished is gone on with after this time, by whoever leads. Doing it twice does no harm. */
export const unfinishedRetryMs = 10_000;
/** As in Vault: below it a password is changed faster than it can be fetched. */
export const rotationPeriodSecondsMin = 5;
/** Parentheses of a template within each other. */
export const templateDepthMax = 16;
/** As in Vault: a database that is down for a while must not cost a whole turn of the schedule. */
export const rotationWindowSecondsMin = 3_600;
/** Bytes of the key of the marks in names: as long as the output of HMAC-SHA256. */
export const markKeyBytes = 32;
/** How often each database's accounts are held against the leases. Listing them costs a database next to nothing. */
export const sweepEveryMs: number = 10 * 60_000;
/**
 * So long after an account was leased, nobody makes it any more: a request's time, and a statement's after that. If it was dropped before, its
 * database is looked at once more then. The few requests that have more time are left to the sweep that comes anyway.
 */
export const settledAfterMs: number = 30_000 + statementTimeoutMs;
/** Extra sweeps of one database are at least so far apart. */
export const extraSweepEveryMs = 10_000;
/** Accounts without a lease that one sweep drops: what is more waits for the next. */
export const orphansAtOnceMax = 1_000;
/** Of the lease of an account that is made on trial: longer than any request, in case that it breaks off. */
export const trialTtlSeconds = 120;
/** Of a transaction that met others in PostgreSQL's catalog. Each time one of them gets through, and few nodes have few connections. */
export const conflictTriesMax = 50;
/** Of an authority's certificate that signs accounts' own, in DER. */
export const authorityBytesMax: number = 16 * 1_024;
/** A new certificate is good at once, also for a server whose clock is behind. */
export const certificateBackdatedMs = 30_000;
/** Bytes of a line of Redis's: an error, or a length. */
export const redisLineBytesMax: number = 64 * 1024;
/** Lists of Redis's within each other: an account's rules have two. */
export const redisDepthMax = 8;
/** Characters of an account's name that can be ours; no kind of database takes longer ones from us. A longer one is a liar's, and takes long to look through. */
export const markedNameLengthMax = 255;
/** Accounts that are looked through for marks before others get their turn: some milliseconds. */
export const namesAtOnceMax = 50;
