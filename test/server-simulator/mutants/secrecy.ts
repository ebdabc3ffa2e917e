import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'audit-without-hashes',
    invariant: 'secret-exposed/audit',
    workloads: ['kv'],
    patches: [{ module: '/audit/src/audited-data.ts', from: 'return this.#quote(this.#hashText(value));', to: ';' }],
  },
  {
    name: 'denial-not-audited',
    invariant: 'unaudited',
    workloads: ['tokens'],
    patches: [
      { module: '/pipeline/handle-request.ts', from: 'audited.refusal(refusal, login)', to: 'Promise.resolve()' },
    ],
  },
  {
    name: 'request-body-logged',
    invariant: 'secret-exposed/log',
    workloads: ['kv'],
    patches: [
      {
        module: '/node/listen.ts',
        from: 'shedder.run(request, handle)',
        to: "(log.info('request', { text: JSON.stringify(request.data) }), shedder.run(request, handle))",
      },
    ],
  },
  {
    name: 'fact-in-state-key',
    invariant: 'secret-exposed/database',
    workloads: ['kv'],
    patches: [
      {
        module: '/apply/apply-transaction.ts',
        from: 'updatePluginMountIndex(writer, record.mount);',
        to: `$& if (engine.kind === 'kv') getStateForFact(writer, record).put(
          'index/' + Buffer.from(record.fact).toString().replace(/[^ -~]/g, '').slice(0, 200), Buffer.alloc(0));`,
      },
    ],
  },
  {
    name: 'error-quotes-secret',
    invariant: 'secret-exposed/error',
    workloads: ['kv'],
    patches: [
      {
        module: '/engine-kv/src/write-secret.ts',
        from: 'replyName: undefined });',
        to: "$& throw new LockstepError('invalid-input', JSON.stringify(patch));",
      },
    ],
  },
];
