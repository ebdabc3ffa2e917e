import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';

/** Each call of `import()` would walk the module's whole graph again. */
export const loadModule = createRequire(import.meta.url);

/** Loads the modules of a folder beside this file. Returns them with their names, in the order of the names. */
export function loadFolder<Module>(folder: string): (readonly [name: string, module: Module])[] {
  const files = readdirSync(new URL(folder, import.meta.url)).filter((file) => /^[\w-]+\.ts$/.test(file));
  return files.toSorted().map((file) => [file.slice(0, -3), loadModule(`./${folder}/${file}`)]);
}
