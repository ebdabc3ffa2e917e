/** Where a rule of tidy-rules.ts makes a place worse, and why. One that is no longer needed fails the test. */
export interface TidyException {
  readonly rule: string;
  readonly path: string;
  readonly because: string;
}

export const tidyExceptions: readonly TidyException[] = [
  {
    rule: 'file-length',
    path: 'packages/core/src/node.ts',
    because: 'the driver is one loop: the reader follows a turn from top to bottom',
  },
  {
    rule: 'environment',
    path: 'packages/dev-cluster/src/node-process.ts',
    because: 'a node process inherits the environment of the command that starts it',
  },
  {
    rule: 'environment',
    path: 'packages/dev-cluster/src/free-ports.ts',
    because: 'test workers are told their number by the environment',
  },
  {
    rule: 'module-state',
    path: 'packages/dev-cluster/src/free-ports.ts',
    because: 'ports belong to the whole process: two calls must not return the same',
  },
  {
    rule: 'clock-and-chance',
    path: 'packages/client/src/grpc-channel.ts',
    because: 'grpc-js takes deadlines by the wall clock',
  },
  {
    rule: 'clock-and-chance',
    path: 'packages/dev-cluster/src/cluster-files.ts',
    because: 'makes certificates for a real cluster now',
  },
  {
    rule: 'clock-and-chance',
    path: 'packages/server/src/node/open-node.ts',
    because: 'opens a real node: here the real clock is given to all others',
  },
  {
    rule: 'skipped-test',
    path: 'test/simulator/etcd-cases/cases.test.ts',
    because: 'the name says where the cases were looked for',
  },
  {
    rule: 'skipped-test',
    path: 'packages/x509/src/verify-csr.test.ts',
    because: 'the name says that openssl makes the requests',
  },
  {
    rule: 'silenced-lint',
    path: 'test/simulator/check/observe-core.ts',
    because: 'wraps a method of the core to watch it',
  },
  {
    rule: 'sealing',
    path: 'packages/engine-transit/src/ciphers.ts',
    because: 'what callers encrypt has the format that they can take elsewhere',
  },
  {
    rule: 'inheritance',
    path: 'packages/core/src/peers/pinned-credentials.ts',
    because: 'grpc-js takes connections of our own making only from its own class',
  },
  {
    rule: 'inheritance',
    path: 'packages/server/src/listeners/http/list-verb.ts',
    because: 'a stream of Node is made by extending Duplex',
  },
];

/** Programs and modules that nothing imports, since something else starts or loads them. */
export const entryPoints: readonly { readonly path: RegExp; readonly because: string }[] = [
  { path: /\.test\.ts$/, because: 'vitest runs it' },
  { path: /\.fixture\.ts$/, because: 'a test starts it as a process' },
  { path: /\/main\.tsx?$/, because: 'a program' },
  {
    path: /^packages\/database-plugin\/src\/example\/ledger\.ts$/,
    because: 'a node loads it as a plugin, and `lockstep plugin new` copies it',
  },
  { path: /^scripts\/(run|setup)\.mjs$/, because: 'package.json starts it, on whatever Node there is' },
  {
    path: /^scripts\/(test|test-system|fix|generate|package|new)\.ts$/,
    because: 'package.json starts it',
  },
  { path: /^test\/compatibility\/clients\//, because: 'test/compatibility/clients/main.ts starts it' },
  { path: /^packages\/console\/vite\.config\.ts$/, because: 'vite reads it' },
  { path: /^scripts\/postgresql\.ts$/, because: 'npm start, the demo and chaos start it as a process of its own' },
  { path: /^scripts\/unit-tests\.ts$/, because: 'scripts/test.ts starts it as a process of its own' },
  { path: /^test\/console\/screenshots\.ts$/, because: 'scripts/generate.ts starts it' },
  { path: /^scripts\/grpc\.ts$/, because: 'scripts/grpc starts it' },
];
