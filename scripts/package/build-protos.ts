import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { listApiFiles } from '../generate-api.ts';
import { repositoryRoot } from '../source-tree.ts';
import { createArchive } from './archive.ts';
import { readReleaseVersion } from './manifests.ts';

/**
 * Writes an archive with the protos of the gRPC API, and with their Go stubs as the module `goModule` in the folder
 * `go`. The sources declare the Go packages `lockstep/api/…`, because only the publisher knows where the module will
 * be.
 */
export function buildProtosArchive(out: string, goModule: string): void {
  if (!/^[a-z0-9-]+(\.[a-z0-9-]+)+(\/[\w.~-]+)+$/.test(goModule))
    throw new Error(`"${goModule}" is not a Go module path; use one like github.com/OWNER/lockstep/api`);
  using work = mkdtempDisposableSync(join(tmpdir(), 'lockstep-protos-'));
  const name = `lockstep-protos-${readReleaseVersion().version}`;
  const protos = join(work.path, name, 'protos');
  for (const file of [...listApiFiles(), 'service-config.json']) {
    const text = readFileSync(join(repositoryRoot, 'protos', file), 'utf8');
    mkdirSync(dirname(join(protos, file)), { recursive: true });
    writeFileSync(join(protos, file), text.replace('go_package = "lockstep/api/', `go_package = "${goModule}/`));
  }
  generateGoModule(protos, join(work.path, name, 'go'), goModule);
  for (const folder of [name, `${name}/go`])
    cpSync(join(repositoryRoot, 'LICENSE'), join(work.path, folder, 'LICENSE'));
  createArchive(join(work.path, name), join(out, `${name}.tar.gz`));
}

/** Generates the stubs. The Go example's module pins the versions of the generators and of the libraries. */
function generateGoModule(protos: string, folder: string, goModule: string): void {
  const example = join(repositoryRoot, 'examples/go');
  const plugins = ['protoc-gen-go', 'protoc-gen-go-grpc'].map((plugin) => ({
    local: ['go', 'tool', plugin],
    out: folder,
    opt: `module=${goModule}`,
  }));
  const template = { version: 'v2', inputs: [{ directory: protos, paths: [join(protos, 'lockstep')] }], plugins };
  execFileSync(join(repositoryRoot, 'node_modules/.bin/buf'), ['generate', '--template', JSON.stringify(template)], {
    cwd: example,
  });
  const manifest = readFileSync(join(example, 'go.mod'), 'utf8')
    .replace(/^module .*/, `module ${goModule}`)
    .replace(/\ntool \([^)]*\)\n/, '')
    .replace(/.*protoc-gen-go-grpc.*\n/, '');
  writeFileSync(join(folder, 'go.mod'), manifest);
  cpSync(join(example, 'go.sum'), join(folder, 'go.sum'));
}
