/** A request whose transaction meets a conflict is decided anew this often: enough for a hot role, few enough to end. */
export const decisionAttemptsMax = 8;
/** A request without a deadline of its own gets this long: longer than two elections, shorter than clients' own 60 s. */
export const requestDeadlineMs = 30_000;

/** Between two tries of a founder to initialize its cluster: it has to be elected first. */
export const initialiseAgainMs = 250;
/** Longest deadline that a caller may ask for; Vault's default_max_request_duration. */
export const requestDeadlineMsMax = 90_000;
/** Between tries to have something taken back that was made for nobody: a node that was paused finds its leader in less. */
export const abandonRetryMs = 250;
/** What a request gives out is looked at again if it took longer than this: it may have been revoked meanwhile, or be over. */
export const promptAnswerMs = 1_000;
/** Requests under way on one node. At 2 ms each this is several seconds of work: more would only time out. */
export const requestsUnderWayMax = 20_000;
/** Results of the newest entries are kept for origins whose answer comes after the apply: many turns' worth. */
export const recentEntriesMax = 1024;
/** How long an idempotency key is remembered, in log time (design: 10 minutes). */
export const rememberedMs = 600_000;
/** An idempotency key is hashed; longer ones are a mistake. */
export const idempotencyKeyLengthMax = 255;
/** A repeat that would take a credential's place waits this long for word that its caller has hung up: some turns of a busy event loop. */
export const repeaterLeavesMs = 25;
/** A stored reply above this is not remembered: the log is no cache. */
export const rememberedReplyBytesMax: number = 64 * 1024;
/** The state is fsynced at least this often while it changes, so that compaction can proceed. */
export const stateSyncMs = 1_000;
/** Heavy work waiting for a worker, RSA keys and slow signatures; beyond it the caller is told to come back. A second's worth of the latter. */
export const offloadQueueMax = 512;
/** The same for callers without a token, whose passwords are checked there: less than half a request's deadline, at 100 ms each. */
export const strangersOffloadQueueMax = 256;
/** Slow tasks, such as SLH-DSA signatures, that wait for their one worker: a request's deadline, at half a second each. */
export const slowOffloadQueueMax = 64;
/** What is begun for callers without a token in one turn of the event loop: a tenth of what a heartbeat may be late. */
export const strangersTurnMs = 5;
/** Steps of one effect, each with its own entry of the log: a rotation has three. */
export const effectStepsMax = 8;
/** Maximum concurrent scheduled jobs that call external systems. */
export const dueRunningMax = 1_024;
/** Slots that external systems share. The remaining slots are reserved, one for each system with no running job. */
export const dueSharedMax = 64;
/** Maximum concurrent scheduled jobs per external system, such as one database connection. */
export const dueRunningPerSystemMax = 16;
/** Work that is due and waits for this cluster alone: so much shares one entry of the log and its fsync. */
export const dueOwnRunningMax = 512;
/** Keys that one look at the index of what is due takes. */
export const dueKeysMax = 1_024;
/** How often the leader looks for what is due. */
export const dueEveryMs = 1_000;
/** One piece of work that was due: what another system doesn't do in this time is tried again later. */
export const dueDeadlineMs = 60_000;
/** Work that failed is tried again after a second, then after twice as long each time, up to this. */
export const dueRetryMsMax: number = 5 * 60_000;
/** Characters of an error that is kept for operators. */
export const dueCauseLengthMax = 500;
/** Addresses whose requests are counted for quotas: some 10 MiB. */
export const countedAddressesMax = 50_000;
/** Leases that one request lists or ends; more are done in turns. */
export const leasesAtOnceMax = 1_000;
/** What another system answers over HTTP: a cluster's keys or a token's review are some kilobytes. */
export const outsideAnswerBytesMax: number = 1024 * 1024;
/** Worker threads for heavy work: a node shares its machine with consensus, which must not wait. */
export const offloadWorkersMax = 2;
/** Resident memory of the process that runs user-supplied programs. About half is Node itself and the interpreter. */
export const isolatedMebibytesMax = 256;
/** Its JavaScript heap: small enough that garbage is collected before the process reaches the limit above. */
export const isolatedHeapMebibytesMax = 96;
/** One job in that process, including start-up on a busy machine. Interpreters set shorter timeouts of their own. */
export const isolatedMsMax = 15_000;
/** Tokens of one mount that a list of leases looks through. More are refused with a word, since a cut list would look like a whole one. */
export const listedTokensMax = 100_000;
/** What one transaction of the sweeper forgets: some tens of kilobytes, applied in a few milliseconds, so that requests go between. */
export const sweepKeysMax = 512;
/** Tokens that one round looks at for those whose ancestors have ended: a million are walked in five hours, at no cost to speak of. */
export const sweepWalkMax = 256;
/** Tokens that have ended whose dependents one round looks for. */
export const endedTokensMax = 64;
/** Disabled mounts looked at in one round. One is enough: the next round takes the next. */
export const disabledMountsMax = 1;
/**
 * After it was unmounted, what a request under way has asked of another system may still be done: for longer than any request lasts, and the
 * node's own tries to say so.
 */
export const leftMountStaysMs: number = requestDeadlineMsMax + requestDeadlineMs;
/** How often a leader looks for what is over. Tokens that have ended are refused at once; what they leased is taken back from here on. */
export const sweepEveryMs = 1_000;
/** A round that takes longer has no quorum. */
export const sweepDeadlineMs = 10_000;
/** Whoever unmounts is told after so long that it goes on: within the time of a request, and before clients give up. */
export const unmountWaitMs = 20_000;
/** Between looks whether a mount is gone: other systems are asked meanwhile. */
export const unmountLookMs = 100;
/** A failing audit sink fails for every request: the log hears of it this often. */
export const sinkFailureLogMs = 10_000;
/** One round of asking a sealed node's own seals, with their tries and pauses. */
export const unsealTryMs = 25_000;
/** Between such rounds: soon after a short failure, and not at the rate of an attack on a KMS that is down for hours. */
export const unsealPauseMs = 500;
export const unsealPauseMsMax = 30_000;
/** How often an unsealed node asks whether its seals would open it: as Vault does, and often enough for tokens of an hour. */
export const sealWatchMs = 600_000;
/** What operators do together (rekey, generate-root) is over so long after its last step: time for a phone call, not for a night. */
export const ceremonyIdleMs = 900_000;
/** Steps towards a root token that one address may take in a minute without a token. Each is audited, and strangers must not fill a disk. */
export const openStepsPerMinute = 100;
/** The seals of a new root key are asked this long: less than a node waits for the leader's answer. */
export const ceremonySealMs = 8_000;
/** How often a leader looks whether the keyring has done its time. Vault does each five minutes. */
export const rotationCheckMs = 10_000;

/** An audit device that can't be opened in this time does without the first lines: requests wait for it. */
export const deviceOpenMs = 2_000;
/** It is tried again so often. */
export const deviceRetryMs = 10_000;
/** How often a node tells the cluster of its newest audit lines, while there are new ones: a tail that is cut off is at most a second long. */
export const auditHeadsMs = 500;

/** A stopping process exits after this, in order or not. It covers a leadership transfer, `closeGraceMs` and three `stoppingWaitMs`. */
export const stopMsMax = 10_000;
/** How long a stopping node's requests wait for the log. Below `closeGraceMs`, so that they still get a response and an audit line. */
export const drainingWaitMs = 3_000;
/** How long a stopping node's background work waits for the log. A node that is sealed or has no quorum never gets the answer. */
export const stoppingWaitMs = 1_500;
/** Requests on one page of an audit's search: each costs about 1 kB, and a line of fingerprints in the audit itself. */
export const auditPageMax = 200;
export const auditPageDefault = 50;
/** Searches that wait for each other: a console's few, and not what a program could start. */
export const auditSearchesMax = 8;
/** A search of old files may take this long: less than a request may. */
export const auditSearchMs = 20_000;

/** Entries after a restore that may be sealed by the keys of before: far more than a leader appends while one is being committed. */
export const sealedBeforeRestoreMax = 10_000;
/** Keys that `sys/internal/counters` reads in one step: other requests run between the steps. */
export const countedKeysAtOnce = 1_000;

/** Events that are kept for who comes back: over a hundred thousand, minutes of a cluster that does nothing but write, days of others. */
export const keptBytesMax: number = 16 * 1024 * 1024;

/** A decoded path. Storage keys are made of it; LevelDB compares them in full. */
export const pathBytesMax: number = 4 * 1024;

/** Segments of a path: policies are matched segment by segment. */
export const segmentsMax = 64;

/** Recoveries that the state remembers: each is a disaster, and the members' answer shows them all. */
export const recoveriesKept = 16;
