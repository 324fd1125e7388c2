// Routing: which members own a key. Any member takes any request, but asking an owner saves a hop.
import xxhash from 'xxhash-wasm';

const { h64Raw } = await xxhash();

/** Encodes a number as protobuf does: seven bits in each byte, the lowest first. */
function varint(n) {
  return n < 0x80 ? [n] : [(n & 0x7f) | 0x80, ...varint(n >>> 7)];
}

function partitionOf(ring, { bucketType, bucket, key }) {
  const type = Buffer.from(bucketType);
  const lengths = Buffer.from([...varint(type.length), ...varint(bucket.length)]);
  // If the type has a separator, only the part of the key before it is hashed.
  const end = Object.hasOwn(ring.separators ?? {}, bucketType) ? key.indexOf(ring.separators[bucketType]) : -1;
  const hash = h64Raw(Buffer.concat([lengths, type, bucket, end < 0 ? key : key.subarray(0, end)]), BigInt(ring.seed));
  return Number(hash % BigInt(ring.partitions));
}

/** Returns the addresses of the owners of a Key, given a RingResponse. */
export function ownersOf(ring, key) {
  const owners = ring.rows[partitionOf(ring, key)]?.owners ?? [];
  return owners.map((index) => ring.members[index]?.grpcAddress).filter(Boolean);
}
