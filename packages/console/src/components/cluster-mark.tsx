import type { JSX } from 'preact';

export interface Step {
  readonly name: string;
  readonly state: 'leads' | 'follows' | 'away';
}

const width = 5;
const gap = 4;

/** Logo with one bar per cluster member. The leader's bar is raised, and unreachable members are hollow. */
export function ClusterMark({ steps }: { readonly steps: readonly Step[] }): JSX.Element {
  const shown: readonly Step[] =
    steps.length > 0 ? steps : Array.from({ length: 3 }, () => ({ name: '', state: 'follows' }));
  const words = steps.map(({ name, state }) => `${name} ${state === 'away' ? 'is unreachable' : state}`).join(', ');
  return (
    <svg
      class="cluster-mark"
      width={shown.length * (width + gap)}
      height="24"
      role="img"
      aria-label={words === '' ? 'Lockstep' : words}
    >
      {shown.map(({ name, state }, at) => (
        <rect
          key={`${at} ${name}`}
          class={state}
          x={at * (width + gap) + 1}
          y={state === 'leads' ? 2 : 6}
          width={width - 1}
          height="16"
          rx="1"
        />
      ))}
    </svg>
  );
}
