package parquetfile

// The four bytes at the start and at the end of a file.
const (
	magic          = "PAR1"
	magicEncrypted = "PARE"
)

// Fields of FileMetaData, and of KeyValue.
const (
	fileVersion      = 1
	fileSchema       = 2
	fileRows         = 3
	fileGroups       = 4
	fileKeyValues    = 5
	fileCreatedBy    = 6
	fileColumnOrders = 7
	fileEncryption   = 8

	pairKey   = 1
	pairValue = 2
)

// Fields of SchemaElement.
const (
	elementType       = 1
	elementTypeLength = 2
	elementRepetition = 3
	elementName       = 4
	elementChildren   = 5
	elementConverted  = 6
	elementScale      = 7
	elementPrecision  = 8
	elementLogical    = 10
)

// Fields of RowGroup, and of ColumnChunk.
const (
	groupChunks          = 1
	groupBytes           = 2
	groupRows            = 3
	groupSorting         = 4
	groupOffset          = 5
	groupCompressedBytes = 6
	groupOrdinal         = 7

	chunkPath     = 1
	chunkOffset   = 2
	chunkMetadata = 3
)

// Fields of ColumnMetaData, and of Statistics.
const (
	columnType             = 1
	columnEncodings        = 2
	columnPath             = 3
	columnCodec            = 4
	columnValues           = 5
	columnBytes            = 6
	columnCompressedBytes  = 7
	columnDataOffset       = 9
	columnIndexOffset      = 10
	columnDictionaryOffset = 11
	columnStatistics       = 12
	columnBloomOffset      = 14
	columnBloomBytes       = 15

	statisticsNulls = 3
)

// Fields of PageHeader, and of the headers in it.
const (
	pageType            = 1
	pageBytes           = 2
	pageCompressedBytes = 3
	pageChecksum        = 4
	pageV1              = 5
	pageDictionary      = 7
	pageV2              = 8

	headerValues         = 1 // in all three headers
	headerEncoding       = 2 // in the header of a dictionary, and in version 1
	v1DefinitionEncoding = 3
	v1RepetitionEncoding = 4
	v2Encoding           = 4
	v2DefinitionBytes    = 5
	v2RepetitionBytes    = 6
	v2Compressed         = 7
)

// Types of pages.
const (
	dataPageV1     = 0
	dictionaryPage = 2
	dataPageV2     = 3
)

// Physical types.
const (
	typeBoolean = iota
	typeInt32
	typeInt64
	typeInt96
	typeFloat
	typeDouble
	typeByteArray
	typeFixed
)

// Repetitions of a field.
const (
	required = iota
	optional
	repeated
)

// Encodings.
const (
	encodingPlain           = 0
	encodingPlainDictionary = 2
	encodingRLE             = 3
	encodingBitPacked       = 4
	encodingDelta           = 5
	encodingDeltaLength     = 6
	encodingDeltaBytes      = 7
	encodingRLEDictionary   = 8
	encodingStreamSplit     = 9
)

// Codecs.
const (
	codecNone = iota
	codecSnappy
	codecGzip
	codecLZO
	codecBrotli
	codecLZ4
	codecZstd
	codecLZ4Raw
)

// Members of the union LogicalType. The negative numbers are types that only older annotations or
// the stored Arrow schema name.
const (
	logicalInt128    = -4
	logicalPeriod    = -3
	logicalDuration  = -2
	logicalInterval  = -1
	logicalNone      = 0
	logicalString    = 1
	logicalMap       = 2
	logicalList      = 3
	logicalEnum      = 4
	logicalDecimal   = 5
	logicalDate      = 6
	logicalTime      = 7
	logicalTimestamp = 8
	logicalInteger   = 10
	logicalNull      = 11
	logicalJSON      = 12
	logicalBSON      = 13
	logicalUUID      = 14
	logicalFloat16   = 15
	logicalVariant   = 16
	logicalGeometry  = 17
	logicalGeography = 18
)

// What a new column declares: a ConvertedType for older readers, and a member of ColumnOrder.
const (
	convertedUTF8 = 0
	convertedDate = 6
	orderByType   = 1
)
