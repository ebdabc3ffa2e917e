// One node of `npm run bench -- raft`.
import { readFileSync } from 'node:fs';
import { serveParentRequests } from '../ipc.ts';
import type { BenchNodeConfig } from '../raft-cluster.ts';
import { BenchNode } from './bench-node.ts';

const plan: BenchNodeConfig = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'));
const node = await BenchNode.open(plan);
serveParentRequests((command) => node.handle(command));
