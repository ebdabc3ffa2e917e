// Scaffolding for a new engine with working write, read, list and delete routes.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const templates = join(import.meta.dirname, 'new-engine');

/** Returns a new engine's files, keyed by repository path. `name` is the lowercase mount type, such as `greeting`. */
export function renderEngineFiles(name: string): ReadonlyMap<string, string> {
  const capital = name.charAt(0).toUpperCase() + name.slice(1);
  const files = readdirSync(templates, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.txt'));
  return new Map(
    files.map((file) => {
      const text = readFileSync(join(templates, file), 'utf8');
      const relativePath = file.slice(0, -'.txt'.length);
      const path =
        relativePath === 'facts.proto'
          ? `protos/lockstep/facts/${name}/v1/${relativePath}`
          : `packages/engine-${name}/${relativePath}`;
      return [path, text.replaceAll('{{name}}', name).replaceAll('{{Name}}', capital)];
    }),
  );
}

/** A file edit that registers a new engine. `text` is inserted in front of the existing string `before`. */
export interface TextInsertion {
  readonly path: string;
  readonly before: string;
  readonly text: string;
}

export function listEngineRegistrationEdits(name: string): readonly TextInsertion[] {
  const member = `packages/engine-${name}`;
  return [
    {
      path: 'packages/server/src/engines.ts',
      before: "export { kv } from '@lockstep/engine-kv/engine';",
      text: `export { ${name} } from '@lockstep/engine-${name}/engine';\n`,
    },
    {
      path: 'packages/server/package.json',
      before: '    "@lockstep/engine-kv": "workspace:*",',
      text: `    "@lockstep/engine-${name}": "workspace:*",\n`,
    },
    {
      path: 'packages/server/tsconfig.json',
      before: formatProjectReference('../../packages/engine-kv'),
      text: formatProjectReference(`../../${member}`),
    },
    {
      path: 'test/package.json',
      before: '    "@lockstep/engine-kv": "workspace:*",',
      text: `    "@lockstep/engine-${name}": "workspace:*",\n`,
    },
    {
      path: 'test/tsconfig.json',
      before: formatProjectReference('../packages/engine-kv'),
      text: formatProjectReference(`../${member}`),
    },
    {
      path: 'tsconfig.json',
      before: formatProjectReference('packages/engine-kv'),
      text: formatProjectReference(member),
    },
    {
      path: 'test/repository/layers.ts',
      before: "  'engine-kv': ['contract', 'protos'],",
      text: `  'engine-${name}': ['contract'],\n`,
    },
    { path: 'test/repository/layers.ts', before: "  'engine-kv',", text: `  'engine-${name}',\n` },
    {
      path: 'test/integration/recordings/recorded.test.ts',
      before: "import { kvFacts } from '@lockstep/engine-kv/facts.generated';",
      text: `import { ${name}Facts } from '@lockstep/engine-${name}/facts.generated';\n`,
    },
    {
      path: 'test/integration/recordings/recorded.test.ts',
      before: '    kv: kvFacts,',
      text: `    ${name}: ${name}Facts,\n`,
    },
  ];
}

/** Formats a tsconfig project reference, with a trailing comma. */
function formatProjectReference(path: string): string {
  return `    {\n      "path": "${path}"\n    },\n`;
}
