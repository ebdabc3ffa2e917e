import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pullSnapshotMethodPath, receiveMethodPath } from '@lockstep/core/peers/peer-method';
import protobuf from 'protobufjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { checkProtoBackwardCompatibility, generateApiFiles, runBuf } from '../../scripts/generate-api.ts';
import { generateProtoModule, generateProtoModules } from '../../scripts/generate-protos.ts';
import {
  findBreakingChanges,
  buildProtoSchemaLockfile,
  loadProtos,
  protoLockFile,
  type ProtoSchemaLockfile,
  listProtoFiles,
  readProtoLock,
} from '../../scripts/proto-lock.ts';
import { listFilesByExtension, repositoryRoot } from '../../scripts/source-tree.ts';

describe('the protos', () => {
  it.each(listProtoFiles())('%s parses, with all that it imports', (file) => {
    expect(() => loadProtos([file])).not.toThrow();
  });

  it('are in the directory of their package', () => {
    const misplaced = listProtoFiles().filter((file) => {
      const packages = new Set(loadProtos([file]).nestedArray.map((node) => node.fullName));
      return !packages.has(`.${file.split('/')[0]}`);
    });
    expect(misplaced).toEqual([]);
  });
});

it('the peer service is declared with the paths that nodes call', () => {
  const { fullName, methodsArray } = loadProtos(['lockstep/peer/v1/peer.proto']).lookupService('Peer');
  expect(methodsArray.map(({ name }) => `/${fullName.slice(1)}/${name}`)).toEqual([
    receiveMethodPath,
    pullSnapshotMethodPath,
  ]);
});

describe('buf', () => {
  it('finds no lint errors', () => {
    expect(() => runBuf(['lint'])).not.toThrow();
  });

  it('finds no breaking change since protos/api.binpb was generated', () => {
    expect(() => checkProtoBackwardCompatibility()).not.toThrow();
  });

  it('reports a renumbered field as a breaking change', () => {
    const folder = mkdtempSync(join(tmpdir(), 'lockstep-protos-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    cpSync(join(repositoryRoot, 'protos'), folder, { recursive: true });
    const file = join(folder, 'lockstep/kv/v1/kv.proto');
    writeFileSync(file, readFileSync(file, 'utf8').replace('cas = 1;', 'cas = 99;'));
    expect(() => checkProtoBackwardCompatibility(folder)).toThrow('"cas"');
  });
});

describe('proto lock file', () => {
  const current = buildProtoSchemaLockfile(loadProtos(listProtoFiles()));

  it('has no changed or removed definitions', () => {
    expect(findBreakingChanges(readProtoLock(), current)).toEqual([]);
  });

  it('lists every definition (update it with npm run fix)', () => {
    expect(existsSync(protoLockFile)).toBe(true);
    expect(findBreakingChanges(current, readProtoLock())).toEqual([]);
  });

  const describeSource = (source: string): ProtoSchemaLockfile => {
    const parsed = protobuf.parse(`syntax = "proto3"; package lockstep.a; ${source}`, { keepCase: true });
    parsed.root.resolveAll();
    return buildProtoSchemaLockfile(parsed.root);
  };
  const before = describeSource(
    'message M { string name = 1; repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }',
  );

  it.each([
    [
      'a field with another number',
      'message M { string name = 4; repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }',
    ],
    [
      'a field of another type',
      'message M { bytes name = 1; repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }',
    ],
    [
      'a field that is no longer repeated',
      'message M { string name = 1; bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }',
    ],
    [
      'a field that is no longer optional',
      'message M { string name = 1; repeated bytes parts = 2; bool on = 3; } enum E { A = 0; B = 1; }',
    ],
    ['a removed field', 'message M { repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }'],
    [
      'a renamed field',
      'message M { string title = 1; repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 1; }',
    ],
    [
      'a value with another number',
      'message M { string name = 1; repeated bytes parts = 2; optional bool on = 3; } enum E { A = 0; B = 2; }',
    ],
    ['a removed message', 'enum E { A = 0; B = 1; }'],
  ])('refuses %s', (_what, source) => {
    expect(findBreakingChanges(before, describeSource(source))).toHaveLength(1);
  });

  it('accepts additions', () => {
    const grown =
      'message M { string name = 1; repeated bytes parts = 2; optional bool on = 3; uint64 size = 4; } enum E { A = 0; B = 1; C = 2; } message N {}';
    expect(findBreakingChanges(before, describeSource(grown))).toEqual([]);
  });
});

describe('generated codecs', () => {
  const modules = generateProtoModules();
  const apiFiles = generateApiFiles();

  it.each([...apiFiles])('%s is current (npm run generate -- protos)', (path, content) => {
    expect(readFileSync(join(repositoryRoot, path)).equals(Buffer.from(content))).toBe(true);
  });

  it.each([...modules.keys()])('%s is current (npm run generate -- protos)', (path) => {
    expect(readFileSync(join(repositoryRoot, path), 'utf8')).toBe(modules.get(path));
  });

  it('all have a proto package', () => {
    expect(
      listFilesByExtension(['.ts'], ['packages'])
        // `npm run generate -- api-docs` writes the list of sudo paths.
        .filter(
          (path) => path.endsWith('.generated.ts') && path !== 'packages/cli/src/connection/sudo-paths.generated.ts',
        )
        .toSorted(),
    ).toEqual([...modules.keys(), ...apiFiles.keys()].filter((path) => path.endsWith('.ts')).toSorted());
  });

  it.each([
    ['sint64 a = 1;', 'type is not supported'],
    ['repeated bool a = 1;', 'type is not supported'],
    ['map<string, string> a = 1;', 'maps'],
    ['oneof choice { string a = 1; }', 'oneofs'],
    ['oneof fact { string a = 1; }', 'must be a message'],
    ['string a = 1 [debug_redact = true];', 'plain bytes'],
    ['M a = 1;', 'recursive'],
    ['message N {}', 'nested'],
  ])('reject the declaration %s', (declaration, error) => {
    const parsed = protobuf.parse(`syntax = "proto3"; package lockstep.facts.a.v1; message M { ${declaration} }`).root;
    parsed.resolveAll();
    expect(() => generateProtoModule(parsed.define('lockstep.facts.a.v1'))).toThrow(error);
  });
});
