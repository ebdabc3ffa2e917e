import { posix } from 'node:path';
import { isTestFile, getLineNumber, lineWidth, type SourceFile } from '../../scripts/source-tree.ts';
import { findTupleAssignments, findVoidEffects } from './statement-rules.ts';

/** A convention from CONTRIBUTING.md that a search of the source can enforce. */
export interface TidyRule {
  readonly name: string;
  readonly because: string;
  /** Returns the rule's violations in a file. */
  readonly check: (file: SourceFile) => readonly RuleViolation[];
}

export interface RuleViolation {
  readonly line: number;
  readonly what: string;
}

/** Tests may not sleep for this long or longer. Fixed sleeps make tests slow and flaky. */
const waitMsMin = 50;

/** The limit for what the formatter cannot split, such as a string or a regular expression. */
const lineLengthMax = 200;

const bannedWords: ReadonlySet<string> = new Set(
  'util utils helper helpers common misc shared base manager managers info stuff handler2'.split(' '),
);

/** Paths of command-line programs, which may print to the console. */
const programPaths = [
  /^(scripts|benchmarks|examples|packages\/cli)\//,
  /^test\/(faults|compatibility|console|docs|server-simulator|support)\//,
  /^test\/.*\/main\.ts$/,
];
const isProgram = (path: string): boolean => programPaths.some((pattern) => pattern.test(path));

/** Reports whether the file runs in the browser, where reading the wall clock is allowed. */
const isBrowserCode = (path: string): boolean => path.startsWith('packages/console/');

/** Reports whether the file must be deterministic, so that replicas agree and simulations are reproducible. */
const isDeterministic = (path: string): boolean =>
  !isTestFile(path) &&
  (/\/apply(-transaction|-host-fact|-certificates|-tidy)?\.ts$/.test(path) ||
    path.startsWith('packages/core/src/raft/'));

/** Files that may pass an encoded key or certificate to a library. */
const keyParsers = [
  /^packages\/x509\/src\/(untrusted|stored)-key\.ts$/,
  // This file validates each PGP key with `checkPgpKey` before parsing it.
  /^packages\/seal\/src\/pgp-keys\.ts$/,
  // The client is published without dependencies, and parses only its own TLS files and its cluster's certificates.
  /^packages\/client\/src\/(grpc-channel|pinned-key|rotation\/trust-bundle)\.ts$/,
  // This file parses only the TLS files that a user or an operator names, never those of a request.
  /^packages\/client\/src\/tls-files\.ts$/,
  // This file parses only a file that the user of the CLI names.
  /^packages\/cli\/src\/cluster\/seal\/node-certificate\.ts$/,
  // This file receives only the keys of a SPIFFE mount, which has validated those of federated domains.
  /^packages\/agent\/src\/socket\/jwt-svids\.ts$/,
  // This file runs in a child process that has a timeout.
  /^packages\/pkcs11\/src\/child\/operations\.ts$/,
  // This package parses only what it has generated.
  /^packages\/dev-cluster\//,
  // This file receives only PEM that was validated when it was configured.
  /^packages\/net\/src\/tls-options\.ts$/,
  // These files parse only the node's own keys, or certificates already parsed during a TLS handshake.
  /^packages\/core\/src\/peers\/(peer-pin|pinned-credentials)\.ts$/,
  /^packages\/server\/src\/features\/cluster\/members\/join-context\.ts$/,
  /^packages\/server\/src\/features\/cluster\/members\/pinned-request\.ts$/,
  /^packages\/server\/src\/node\/bootstrap\/(join-cluster|node-identity)\.ts$/,
  /^packages\/server\/src\/node\/open-members\.ts$/,
  /^packages\/server\/src\/node\/config\/listener-certificate\.ts$/,
];

/** The code that reads files which users supply. */
const userFileReaders =
  /^packages\/((cli|agent|console|importer|service)\/|server\/src\/(config-reader|node\/config\/))/;

/** The files among those that read only what Lockstep or the operating system wrote. */
const ownFileReaders = /^packages\/agent\/src\/(config\/accounts|workload\/(saved-cluster|state-file))\.ts$/;

/** The pipeline, the entry points that start it, and the dispatchers of node routes. */
const handlerCallers =
  /\/src\/(request\/(steps\/|probe-pipeline|nested-requests)|listeners\/|node\/(node\.ts|routes\/node-routes|routes\/node-diagnostics|api-listeners|workers\/)|background\/member-queries)/;

/** Files that call an engine for the server or another mount, and so without a client. */
const internalCallers =
  /\/(nested-requests|cluster-view|delegation-client|main-thread-methods|timer-runner|revoke-credential|external-signer|revoke-matching|credential-scans|external-passwords|correct-snapshot)\.ts$/;

const isServerSource = (path: string): boolean => path.startsWith('packages/server/') && !isTestFile(path);

function findAll(file: SourceFile, text: 'bare' | 'code' | 'text', pattern: RegExp): readonly RuleViolation[] {
  return [...file[text].matchAll(pattern)].map((match) => {
    return { line: getLineNumber(file[text], match.index), what: match[0].trim().split('\n')[0] ?? '' };
  });
}

/** Returns a global pattern that matches whatever one of `patterns` matches. */
function matchAny(patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'), 'g');
}

interface SearchRule {
  readonly name: string;
  readonly because: string;
  /**
   * Form of the source to search: `text` is the whole file, `code` omits comments, and `bare` omits comments and
   * strings.
   */
  readonly in: 'bare' | 'code' | 'text';
  readonly pattern: RegExp;
  readonly where?: (path: string) => boolean;
}

function createSearchRule({ name, because, in: text, pattern, where = () => true }: SearchRule): TidyRule {
  return { name, because, check: (file) => (where(file.path) ? findAll(file, text, pattern) : []) };
}

export const tidyRules: readonly TidyRule[] = [
  {
    name: 'file-name',
    because: 'name a file after its subject, in kebab-case',
    check: ({ path }) => {
      const stem = posix.basename(path).replace(/((\.[a-z-]+)?\.test|\.fixture|\.generated|\.d)?\.(tsx?|mjs)$/, '');
      if (!/^[a-z0-9]+(-[a-z0-9]+)*(\.config)?$/.test(stem)) return [{ line: 1, what: `${stem} is not kebab-case` }];
      const banned = stem.split('-').find((word) => bannedWords.has(word)) ?? (stem === 'data' ? stem : undefined);
      return banned === undefined ? [] : [{ line: 1, what: `"${banned}" is too generic` }];
    },
  },
  {
    name: 'feature-comment',
    because:
      "a reader starts at feature.ts: open it with the problem, the terms, the invariants and the feature's folders",
    check: ({ path, text }) => {
      const isFeature = /^packages\/server\/src\/features\/.+\/feature\.ts$/.test(path);
      return isFeature && !text.startsWith('// ') ? [{ line: 1, what: 'no opening comment' }] : [];
    },
  },
  createSearchRule({
    name: 'long-line',
    because: `a diff hides the end of a line of over ${lineLengthMax} characters: split the string or the expression`,
    in: 'text',
    pattern: new RegExp(`^.{${lineLengthMax + 1},}`, 'gm'),
    where: (path) => !path.endsWith('.generated.ts'),
  }),
  {
    name: 'wide-table',
    because: `a table may stay unformatted only if its rows fit into ${lineWidth} columns`,
    check: findWideRows,
  },
  createSearchRule({
    name: 'key-parsing',
    because: 'a crafted key can block the event loop while it is parsed: use x509/untrusted-key, or x509/stored-key',
    in: 'code',
    pattern: matchAny([
      /\b(create(Private|Public)Key|createSecureContext|new (\w+\.)?X509Certificate|subtle\.importKey|import(JWK|SPKI|PKCS8|X509)|create(Local|Remote)JWKSet|EmbeddedJWK)\b.*/,
      /(from |import\()'openpgp'.*/,
    ]),
    where: (path) =>
      path.startsWith('packages/') && !isTestFile(path) && !keyParsers.some((parser) => parser.test(path)),
  }),
  createSearchRule({
    name: 'text-reader',
    because: "a user's file may have a byte order mark, invalid bytes or no end: use client/text-file",
    in: 'code',
    pattern: /\breadFile(Sync)?\(.*'utf-?8'.*|\\uFEFF.*/gi,
    where: (path) => userFileReaders.test(path) && !ownFileReaders.test(path) && !isTestFile(path),
  }),
  createSearchRule({
    name: 'handler-call',
    because: "a direct call loses the client's context: use request/nested-requests.ts",
    in: 'code',
    pattern: /\.handle\b.*|\/handle-request\.ts'|\.createCall\(.*/g,
    where: (path) =>
      isServerSource(path) && !handlerCallers.test(path) && !path.endsWith('/request/runtime/runtime.ts'),
  }),
  createSearchRule({
    name: 'internal-call',
    because: 'an internal call has no client: use createNestedCall within a request',
    in: 'bare',
    pattern: /\.createInternalCall\b.*/g,
    where: (path) => isServerSource(path) && !internalCallers.test(path),
  }),
  createSearchRule({
    name: 'yaml-parsing',
    because: 'a short YAML text can block the event loop: use yaml/bounded-yaml',
    in: 'code',
    pattern: /import (\{[^}]*\b(parse\w*|Composer)\b[^}]*\}|[\w* ]+) from 'yaml'|import\('yaml'\)/g,
    where: (path) => /^packages\/(?!yaml\/)/.test(path) && !isTestFile(path),
  }),
  createSearchRule({
    name: 'message-text',
    because: 'a message may be reworded: branch on the code or subcode of an error',
    in: 'code',
    pattern:
      /(message|warning)(\??\.(includes|startsWith|endsWith|match|search|indexOf)\(| [!=]== ['`][^'`]).*|\.(test|exec)\([\w.?]*(message|warning)\).*/gi,
    where: (path) => path.startsWith('packages/') && !isTestFile(path),
  }),
  createSearchRule({
    name: 'export-star',
    because: 'a reader must see where a name comes from',
    in: 'bare',
    pattern: /^export \*.*/gm,
  }),
  createSearchRule({
    name: 'default-export',
    because: 'named exports keep names consistent',
    in: 'bare',
    pattern: /^export default\b.*/gm,
    where: (path) => !path.endsWith('.config.ts'),
  }),
  createSearchRule({
    name: 'environment',
    because: 'settings are read in one place, so that they can be listed',
    in: 'bare',
    pattern: /\bprocess\.env\b.*/g,
    where: (path) =>
      path !== 'packages/server/src/node/config/read-config.ts' &&
      !/^(packages\/cli|scripts|benchmarks|examples|test(?!\/simulator))\//.test(path) &&
      !isTestFile(path),
  }),
  createSearchRule({
    name: 'engine-isolation',
    because:
      "a tenant must not reach the node's network, files or identity: use call.network, call.fetch and call.environment",
    in: 'code',
    pattern: matchAny([
      /(from |import\()'(node:(fs|dns|dgram|https?|http2|child_process|os)(\/promises)?|undici|@(aws-sdk|azure|google-cloud)\/.*|@lockstep\/net\/(http-client|ipc-process))'/,
      /import \{[^}]*(?<!type )\b(connect|createConnection|Socket)\b[^}]*\} from 'node:(net|tls)'/,
      /(?<![.#\w]|async )fetch\(/,
      /\bconnectSocket\(/,
    ]),
    where: (path) => /^packages\/(auth|aws-api|policy|engine-\w+)\//.test(path) && !isTestFile(path),
  }),
  {
    name: 'determinism',
    because: 'replicas must reach the same state, and simulations must be reproducible',
    check: (file) => {
      if (!isDeterministic(file.path)) return [];
      const impure =
        /\b(Date\.now|Temporal\.Now|new Date\(\)|Math\.random|performance\.now|set(Timeout|Interval|Immediate)|await|async)\b.*/g;
      return [...findAll(file, 'bare', impure), ...findAll(file, 'code', /['"]node:[^'"]+['"]/g)];
    },
  },
  createSearchRule({
    name: 'clock-and-chance',
    because: 'pass the clock and randomness as arguments from the entry point',
    in: 'bare',
    pattern: /\b(Date\.now|Temporal\.Now|new Date\(\)|Math\.random)\b.*/g,
    where: (path) =>
      !isTestFile(path) &&
      !isProgram(path) &&
      !isBrowserCode(path) &&
      !isDeterministic(path) &&
      !path.endsWith('/main.ts'),
  }),
  createSearchRule({
    name: 'sealing',
    because: 'keep encryption, nonces and associated data in one file',
    in: 'bare',
    pattern: /\bcreate(C|Dec)ipheriv\b.*/g,
    where: (path) => path !== 'packages/seal/src/aead.ts',
  }),
  createSearchRule({
    name: 'peer-certificate',
    because: 'getPeerX509Certificate leaks the chain that the peer sent (Node 26.0); use getPeerCertificate',
    in: 'bare',
    pattern: /\.getPeerX509Certificate\b.*/g,
  }),
  createSearchRule({
    name: 'console',
    because: 'a library does not print',
    in: 'bare',
    pattern: /\bconsole\.\w+.*/g,
    where: (path) => !isProgram(path),
  }),
  {
    name: 'waiting-in-tests',
    because: 'a test waits for a condition, or moves its own clock',
    check: (file) => (isTestFile(file.path) ? findLongWaits(file) : []),
  },
  createSearchRule({
    name: 'mocks',
    because: 'tests use real or in-memory implementations',
    in: 'bare',
    pattern: /\bvi\.(mock|doMock|spyOn|useFakeTimers)\b.*/g,
    where: isTestFile,
  }),
  createSearchRule({
    name: 'skipped-test',
    because: 'a test that cannot run says why: context.skip(reason)',
    in: 'bare',
    pattern: /\b(it|test|describe)(\.\w+)*\.(skip|skipIf|runIf|todo|only)\b.*/g,
    where: isTestFile,
  }),
  createSearchRule({
    name: 'open-end',
    because: 'unfinished work must reference an issue: TODO(#12)',
    in: 'text',
    pattern: /\b(?:TO[D]O\b(?!\(#\d+\))|FIX[M]E|HAC[K]|XX[X])\b.*/g,
  }),
  createSearchRule({
    name: 'silenced-compiler',
    because: 'fix the type instead of suppressing the error',
    in: 'text',
    pattern: /\/[/*]\s*@ts-\w+.*/g,
  }),
  createSearchRule({
    name: 'silenced-lint',
    because: 'give a reason for disabling a rule: oxlint-disable-next-line rule -- reason',
    in: 'text',
    pattern: /oxlint-disable(?!.* -- \S).*/g,
    where: (path) => !path.startsWith('test/repository/tidy'),
  }),
  createSearchRule({
    name: 'swallowed-error',
    because: 'an empty catch block needs a comment that explains it',
    in: 'text',
    pattern: /\bcatch\s*(\([^)]*\))?\s*\{\s*\}/g,
  }),
  createSearchRule({
    name: 'dead-code',
    because: 'delete commented-out code',
    in: 'text',
    pattern:
      /^\s*\/\/ (?:(?:const|let|return|import|export|await|throw) .*;|(?:if|for|while) \(.*\{|\}|[\w.]+\(.*\);)$/gm,
  }),
  createSearchRule({
    name: 'inheritance',
    because: 'only errors inherit',
    in: 'bare',
    pattern: /\bclass \w+(<[^>]*>)? extends (?!\w*Error\b).*/g,
  }),
  createSearchRule({
    name: 'module-state',
    because: 'keep mutable state in objects, not at module level',
    in: 'bare',
    pattern: /^(export )?(let|var)\b.*/gm,
    where: (path) => !isTestFile(path),
  }),
  createSearchRule({
    name: 'double-cast',
    because: 'a type that needs two casts is the wrong type',
    in: 'bare',
    pattern: /\bas (unknown|any) as\b.*/g,
  }),
  {
    name: 'tuple-assignment',
    because: 'write one declaration or assignment for each name',
    check: findTupleAssignments,
  },
  {
    name: 'void-effect',
    because: 'write an effect as a statement in a block',
    check: findVoidEffects,
  },
  {
    name: 'comment-width',
    because: `the formatter does not wrap comments: wrap them at ${lineWidth} columns`,
    check: findWideComments,
  },
];

/** Finds the lines that exceed the formatter's width in code that a comment exempts from formatting. */
function findWideRows({ text }: SourceFile): readonly RuleViolation[] {
  // A table consists of the line after the comment, and of the following lines that are empty or indented further.
  const tables = text.matchAll(/^( *)\/\/ biome-ignore format\b.*\n.*(?:\n(?:\1 .*|$))*/gm);
  return [...tables].flatMap((table) => {
    const firstLine = getLineNumber(text, table.index);
    return table[0]
      .split('\n')
      .flatMap((row, index) => (row.length > lineWidth ? [{ line: firstLine + index, what: row.trim() }] : []));
  });
}

/** Finds comments that extend beyond the line width. A directive, or one word such as a URL, cannot be wrapped. */
function findWideComments({ text, code }: SourceFile): readonly RuleViolation[] {
  const unbreakable = /\/\/ (biome-ignore|oxlint-disable)|^\s*(\/\/|\*) +\S+$/;
  const codeLines = code.split('\n');
  return text.split('\n').flatMap((line, index) => {
    const isWide = line.slice(lineWidth) !== codeLines[index]?.slice(lineWidth);
    return isWide && !unbreakable.test(line) ? [{ line: index + 1, what: `${line.length} columns` }] : [];
  });
}

/** Finds calls to `setTimeout`, `sleep` or `delay` with a literal duration of at least `waitMsMin`. */
function findLongWaits({ bare }: SourceFile): readonly RuleViolation[] {
  return [...bare.matchAll(/(?<![.\w])(setTimeout|sleep|delay)\(/g)].flatMap((match) => {
    const args = parseArguments(bare, match.index + match[0].length);
    const isLong = args.some((arg) => /^\d[\d_]*$/.test(arg) && Number(arg.replaceAll('_', '')) >= waitMsMin);
    return isLong ? [{ line: getLineNumber(bare, match.index), what: `${match[0]}${args.at(-1)})` }] : [];
  });
}

/** Returns the source text of a call's arguments. `from` is the offset after the opening parenthesis. */
function parseArguments(text: string, from: number): readonly string[] {
  const args: string[] = [];
  let depth = 0;
  let start = from;
  for (let i = from; i < text.length && depth >= 0; i++) {
    const character = text[i] ?? '';
    if ('([{'.includes(character)) depth += 1;
    else if (')]}'.includes(character)) depth -= 1;
    if (depth < 0 || (depth === 0 && character === ',')) {
      args.push(text.slice(start, i).trim());
      start = i + 1;
    }
  }
  return args;
}
