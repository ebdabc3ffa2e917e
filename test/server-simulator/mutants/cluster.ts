import type { MutantRow } from '../mutant.ts';

export const mutants: readonly MutantRow[] = [
  [
    'restore-discards-snapshot-ca',
    'cluster-ca',
    'cluster-ca/not-retained',
    ['/membership-carryover.ts', 'buildCaReplacementFacts(state, fact)', '[fact]'],
  ],
  [
    'node-ignores-adopted-ca',
    'cluster-ca',
    'cluster-ca/not-adopted',
    ['/certificate-renewal.ts', 'if (findOtherCa() === undefined) return;', 'return;'],
  ],
  [
    'join-token-outlives-author',
    'joining',
    'joining/ended-token-admits',
    ['/invite-validity.ts', '!mayStillInvite(runtime, authorTokenId, call.now)', 'false'],
  ],
  [
    'join-retry-changes-names',
    'joining',
    'joining/retry-changes-names',
    ['/admit-node.ts', 'existing[field] !== claimed[field]', 'false'],
  ],
  [
    'unproven-learner-promoted',
    'joining',
    'joining/unproven-voter',
    ['/plan-change.ts', 'health?.hasProvenKeys !== true', 'false'],
  ],
  [
    'unproven-member-listed',
    'joining',
    'joining/unproven-member-listed',
    ['/proven-members.ts', 'consensus.problems.hasEverProvenKeys(node)', 'true'],
  ],
  [
    'nondeterministic-apply',
    'kv@three-nodes',
    'replicas-differ',
    [
      '/engine-kv/src/apply.ts',
      'secretMetadataCodec.encode(metadata)',
      'secretMetadataCodec.encode({ ...metadata, updatedMs: Date.now() })',
    ],
  ],
  [
    'rewrap-ignores-members',
    'seal-keys@three-nodes',
    'rewrap/cannot-unseal',
    ['/seals/rewrap.ts', 'verified.length === outcomes.length', 'true'],
  ],
  [
    'rewrap-keeps-old-version',
    'seal-keys',
    'rewrap/unfinished',
    ['/seals/rewrap.ts', 'check.version === version', 'false'],
  ],
  [
    'scrub-only-scans',
    'scrub@three-nodes',
    'scrub-misses-lookup',
    ['/src/state-db.ts', 'checksLookups: true', 'checksLookups: false'],
  ],
  [
    'acknowledged-before-fsync',
    'kv',
    'lost-write',
    [
      '/proposals/group-commit.ts',
      'this.#writing = writing;',
      'this.#writing = writing; setImmediate(this.#onDurable, { sequence: writing.at(-1).batch.sequence, messages: writing.flatMap((one) => one.messages.splice(0)) });',
    ],
  ],
  [
    'unknown-write-refused',
    'kv@three-nodes',
    'refused-write-applied',
    [
      '/commit/decide-and-commit.ts',
      "case 'unknown':",
      "case 'unknown': throw new LockstepError('no-leader', 'try again');",
    ],
  ],
  [
    'failback-repeats-nothing',
    'kv@regions',
    'revoked-works/failback',
    ['/failback/failback-routes.ts', 'if (mustRepeat) await', 'if (false) await'],
  ],
  [
    'standby-not-awaited',
    'kv@regions',
    'lost-write/replicated',
    ['/standby/await-standby.ts', 'if (regions.length === 0) return reply;', 'return reply;'],
  ],
  ['joining-node-asks-for-init', 'cluster-ca', 'error/asks-for-init', ['/node-context.ts', "=== 'joining'", "=== ''"]],
  [
    'emptied-host-group-stays',
    'services',
    'left-behind',
    ['/remove-host.ts', 'countGroupHosts(call.state, group) > 0', 'true'],
  ],
  [
    'disabled-mount-keeps-data',
    'mounts',
    'left-behind/mount',
    ['/sweep-mounts.ts', '[...dropped, ...purged]', 'purged'],
  ],
  [
    'secret-id-keeps-index',
    'deletions',
    'left-behind/in-mount',
    ['/approle/apply.ts', 'state.delete(accessorIndexKey(uid, accessor))', ''],
  ],
  [
    'retirement-never-expires',
    'services',
    'left-behind/retirement',
    ['/containment/retirement-scanner.ts', 'timeMs <= stableMs', 'false'],
  ],
  [
    'service-certificate-stays',
    'services',
    'left-behind/service-certificate',
    ['/certificates/issue-certificate.ts', "!fact.role.startsWith('service-')", 'true'],
  ],
  [
    'audit-without-hashes',
    'kv',
    'secret-exposed/audit',
    ['/audit/src/audited-data.ts', 'return this.#quote(this.#hashText(value));', ';'],
  ],
  [
    'denial-not-audited',
    'credentials',
    'unaudited',
    ['/steps/respond-with-error.ts', 'audited.writeError(response, login)', 'Promise.resolve()'],
  ],
  [
    'request-body-logged',
    'kv',
    'secret-exposed/log',
    [
      '/node/listen.ts',
      'shedder.run(request, handle)',
      "(log.info('request', { text: JSON.stringify(request.data) }), shedder.run(request, handle))",
    ],
  ],
  [
    'fact-in-state-key',
    'kv',
    'secret-exposed/database',
    [
      '/apply/apply-transaction.ts',
      'updatePluginMountIndex(writer, record.mount);',
      "$& if (engine.kind === 'kv') getStateForFact(writer, record).put( 'index/' + Buffer.from(record.fact).toString().replace(/[^ -~]/g, '').slice(0, 200), Buffer.alloc(0));",
    ],
  ],
  [
    'error-quotes-secret',
    'kv',
    'secret-exposed/error',
    [
      '/engine-kv/src/write-secret.ts',
      'replyName: undefined });',
      "$& throw new LockstepError('invalid-input', JSON.stringify(patch));",
    ],
  ],
];
