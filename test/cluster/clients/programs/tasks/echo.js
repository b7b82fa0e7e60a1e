// A task of graphile-worker.
export default function echo({ text }) {
  console.log(`echo: ${text}`);
}
