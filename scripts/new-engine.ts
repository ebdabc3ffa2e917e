// What a new engine begins with: one kind of thing that is written, read, listed and removed, which works from the start.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const templates = join(import.meta.dirname, 'new-engine');

/** Files by their paths from the root. `name` is `greeting`: a word in lower case, as `sys/mounts` will call the type. */
export function newEngineFiles(name: string): ReadonlyMap<string, string> {
  const capital = name.charAt(0).toUpperCase() + name.slice(1);
  const files = readdirSync(templates, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.txt'));
  return new Map(
    files.map((file) => {
      const text = readFileSync(join(templates, file), 'utf8');
      const own = file.slice(0, -'.txt'.length);
      const path = own === 'facts.proto' ? `protos/lockstep/facts/${name}/v1/${own}` : `packages/engine-${name}/${own}`;
      return [path, text.replaceAll('{{name}}', name).replaceAll('{{Name}}', capital)];
    }),
  );
}

/** What stands in a file that every engine is named in, and what is put before it. */
export interface Insertion {
  readonly path: string;
  readonly before: string;
  readonly text: string;
}

export function newEngineInsertions(name: string): readonly Insertion[] {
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
      before: reference('../../packages/engine-kv'),
      text: reference(`../../${member}`),
    },
    {
      path: 'test/package.json',
      before: '    "@lockstep/engine-kv": "workspace:*",',
      text: `    "@lockstep/engine-${name}": "workspace:*",\n`,
    },
    { path: 'test/tsconfig.json', before: reference('../packages/engine-kv'), text: reference(`../${member}`) },
    { path: 'tsconfig.json', before: reference('packages/engine-kv'), text: reference(member) },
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

/** In a list of projects, which holds at least one more. */
function reference(path: string): string {
  return `    {\n      "path": "${path}"\n    },\n`;
}
