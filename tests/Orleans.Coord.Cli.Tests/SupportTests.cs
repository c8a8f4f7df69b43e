namespace Orleans.Coord.Cli.Tests;

public sealed class SupportTests
{
    [Theory]
    [InlineData("postgres://app:s3@cr/et@db/coord?ssl=1", "postgres://app:[removed]@db/coord?ssl=1")]
    [InlineData("Host=db;Password='two words';Port=1", "Host=db;Password='[removed]';Port=1")]
    [InlineData("Host=db;Pwd=word;Port=1", "Host=db;Pwd=[removed];Port=1")]
    [InlineData("\"Password\": \"two words\", \"Port\": 1", "\"Password\": \"[removed]\", \"Port\": 1")]
    [InlineData("AWS_SECRET_ACCESS_KEY=word", "AWS_SECRET_ACCESS_KEY=[removed]")]
    [InlineData("Coord__Sasl__Users__bob=word", "Coord__Sasl__Users__bob=[removed]")]
    [InlineData("Coord:Sasl:Users:kafka-1.prod=word", "Coord:Sasl:Users:kafka-1.prod=[removed]")]
    [InlineData("Coord:EnsembleKey=word", "Coord:EnsembleKey=[removed]")]
    [InlineData("see http://localhost:8080/metrics", "see http://localhost:8080/metrics")]
    public void A_bundle_has_no_secrets(string text, string cleaned) =>
        Assert.Equal(cleaned, SupportCommand.Clean(text, known: []));
}
