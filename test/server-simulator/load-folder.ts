import { readdirSync } from 'node:fs';

/** Imports the modules of a folder beside this file. Returns them with their names, in the order of the names. */
export async function loadFolder<Module>(folder: string): Promise<(readonly [name: string, module: Module])[]> {
  const url = new URL(`${folder}/`, import.meta.url);
  const modules: (readonly [string, Module])[] = [];
  for (const file of readdirSync(url).toSorted())
    if (/^[\w-]+\.ts$/.test(file)) modules.push([file.slice(0, -3), await import(new URL(file, url).href)]);
  return modules;
}
