import { expect, it } from 'vitest';
import { createSessionFactory } from './program/command.ts';
import { commandGroups } from './command-groups.ts';
import { buildProgram } from './program/program.ts';
import type { Terminal } from './program/terminal.ts';
import { runCli } from './program/run-cli.fixture.ts';

const ignore = (): void => undefined;
const terminal: Terminal = {
  print: ignore,
  printError: ignore,
  readStdin: async () => '',
  promptHidden: undefined,
  environment: {},
  homeDirectory: '/nonexistent',
};

it.each(commandGroups)('declares the commands that it loads: $summaries', async ({ summaries, load }) => {
  const connect = createSessionFactory(terminal, ignore);
  const commands = [await load({ terminal, connect, connectToCluster: connect, exitWith: ignore })].flat();
  const loaded = commands.flatMap((cmd) => [cmd.name(), ...cmd.aliases()].map((name) => [name, cmd.summary()]));
  expect(loaded).toEqual(Object.entries(summaries));
});

const allNames = commandGroups.flatMap(({ summaries }) => Object.keys(summaries));

it.each([
  ['kv get status', ['kv']],
  ['--namespace token kv get a', ['kv']],
  ['--namespace=token --tls-skip-verify kv get a', ['kv']],
  ['--help kv', allNames],
  ['help kv', allNames],
  ['kvv', allNames],
  ['--address', allNames],
])('loads only the commands that "%s" needs', async (args, expected) => {
  const program = await buildProgram(args.split(' '), terminal, ignore);
  expect(program.commands.map((cmd) => cmd.name()).toSorted()).toEqual(expected.toSorted());
});

it("lists a group's commands before the global options", async () => {
  const { out } = await runCli('service --help', terminal);
  expect(out.match(/^[A-Z][\w ]+:$/gm)).toEqual(['Options:', 'Commands:', 'Global Options:', 'Examples:']);
});
