import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { message, repeatedBytes, repeatedEmbed, repeatedText, text } from '@lockstep/contract/wire';

/**
 * Maps a name to encoded FileDescriptorProtos: that of the file that declares it, and then those of all its imports.
 */
type FilesByName = ReadonlyMap<string, readonly Uint8Array[]>;

/** Reads the API's encoded FileDescriptorSet, which `npm run generate -- protos` compiles with buf. */
export function readDescriptorSet(): Buffer {
  const folder = dirname(createRequire(import.meta.url).resolve('@lockstep/protos/package.json'));
  return readFileSync(join(folder, 'api.binpb'));
}

// The names in google/protobuf/descriptor.proto. Services and enums both have their members in field 2.
const named = message({ name: text(1) });
const group = message({ name: text(1), members: repeatedEmbed(2, named) });
const messageDescriptor = message({
  name: text(1),
  fields: repeatedEmbed(2, named),
  messages: repeatedBytes(3),
  enums: repeatedEmbed(4, group),
  oneofs: repeatedEmbed(8, named),
});
const fileDescriptor = message({
  name: text(1),
  package: text(2),
  imports: repeatedText(3),
  messages: repeatedBytes(4),
  enums: repeatedEmbed(5, group),
  services: repeatedEmbed(6, group),
});
const fileDescriptorSet = message({ files: repeatedBytes(1) });

/** Indexes a FileDescriptorSet in which each file follows its imports, as buf writes it. */
export function indexDescriptorSet(set: Uint8Array): {
  readonly byFileName: FilesByName;
  readonly bySymbol: FilesByName;
} {
  const byFileName = new Map<string, readonly Uint8Array[]>();
  const bySymbol = new Map<string, readonly Uint8Array[]>();
  for (const encoded of fileDescriptorSet.decode(set).files) {
    const file = fileDescriptor.decode(encoded);
    const files = [encoded, ...new Set(file.imports.flatMap((name) => byFileName.get(name) ?? []))];
    byFileName.set(file.name, files);
    const symbols = [
      ...file.messages.flatMap(listMessageSymbols),
      ...[...file.enums, ...file.services].flatMap(listGroupSymbols),
    ];
    for (const symbol of symbols) bySymbol.set(`${file.package}.${symbol}`, files);
  }
  return { byFileName, bySymbol };
}

function listMessageSymbols(encoded: Uint8Array): readonly string[] {
  const { name, fields, messages, enums, oneofs } = messageDescriptor.decode(encoded);
  const nested = [...messages.flatMap(listMessageSymbols), ...enums.flatMap(listGroupSymbols)];
  return [...listGroupSymbols({ name, members: [...fields, ...oneofs] }), ...nested.map((inner) => `${name}.${inner}`)];
}

function listGroupSymbols({ name, members }: ReturnType<typeof group.decode>): readonly string[] {
  return [name, ...members.map((member) => `${name}.${member.name}`)];
}
